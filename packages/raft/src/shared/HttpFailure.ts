/**
 * What became of an HTTP request that failed: why, and whether the server may have acted on it.
 *
 * @since 0.1.0
 */
import type { Unreachable } from "../RaftError.ts"

/**
 * @category models
 * @since 0.1.0
 */
export interface HttpFailure {
  readonly reason: Unreachable["reason"]
  readonly detail: string
  /** The server has certainly not acted on the request. */
  readonly isCertain: boolean
}

/**
 * The server has refused the request for what it is, and has let no member see it. After other statuses, such as 408,
 * 425 and 429, that is not certain.
 */
const refusals = [400, 401, 403, 404, 405, 411, 413, 414, 415, 421, 431]

/** The server wants to know who asks, or does not let this user ask. */
const denials: Readonly<Record<number, Unreachable["reason"]>> = { 401: "Secret", 403: "Forbidden" }

/**
 * Whether a status says that the server wants to know who asks, or does not let this user ask.
 *
 * @category guards
 * @since 0.1.0
 */
export const isDenial = (status: number): boolean => status in denials

/**
 * The server has answered with a status that is no success. After a redirect the client cannot tell which server has
 * refused.
 *
 * @category constructors
 * @since 0.1.0
 */
export const ofStatus = (status: number, isRedirected: boolean): HttpFailure => ({
  reason: denials[status] ?? "Refused",
  detail: `it answers with HTTP status ${status}`,
  isCertain: !isRedirected && refusals.includes(status)
})

/**
 * Errors of Node that come before it has sent anything. Browsers do not tell, so there the request may have arrived.
 */
const unsent = /ECONNREFUSED|ENOTFOUND|EAI_AGAIN|EHOSTUNREACH|ENETUNREACH|CONNECT_TIMEOUT|INVALID_URL|bad port/
/** Errors of the TLS handshake, which comes before the request as well. Only some of OpenSSL's names say "CERT". */
const untrusted = /CERT|CRL_|ERR_(?:SSL|TLS)|UNABLE_TO_|INVALID_(?:CA|PURPOSE)|PATH_LENGTH_EXCEEDED|HOSTNAME_MISMATCH/

/** The codes and messages of an error and of its causes. */
const linesOf = (error: unknown): ReadonlyArray<string> => {
  if (!(error instanceof Error)) return [String(error)]
  const code: unknown = Reflect.get(error, "code")
  return [
    ...(typeof code === "string" ? [code] : []),
    error.message,
    ...(error.cause === undefined ? [] : linesOf(error.cause))
  ].filter((line) => line !== "")
}

/**
 * `fetch` has failed with this error.
 *
 * @category constructors
 * @since 0.1.0
 */
export const ofError = (error: unknown): HttpFailure => {
  const detail = linesOf(error).join(": ")
  const isUntrusted = untrusted.test(detail)
  return { reason: isUntrusted ? "Certificate" : "Absent", detail, isCertain: isUntrusted || unsent.test(detail) }
}
