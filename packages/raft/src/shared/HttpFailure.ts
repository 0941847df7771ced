/**
 * Classifies a failed HTTP request: the reason, and whether the server may have processed it.
 *
 * @since 0.1.0
 */
import type { Unreachable } from "../RaftError.ts"

/**
 * The classification of a failed HTTP request.
 *
 * @category models
 * @since 0.1.0
 */
export interface HttpFailure {
  readonly reason: Unreachable["reason"]
  readonly detail: string
  /** Whether the server definitely did not process the request. */
  readonly isCertain: boolean
}

/**
 * Statuses which mean that the request was rejected before it reached a member. Other statuses, such as 408, 425 and
 * 429, do not guarantee that.
 */
const rejections = [400, 401, 403, 404, 405, 411, 413, 414, 415, 421, 431]

/** The statuses for authentication and authorization failures. */
const denials: Readonly<Record<number, Unreachable["reason"]>> = { 401: "Secret", 403: "Forbidden" }

/**
 * Checks whether a status is an authentication or authorization failure (401 or 403).
 *
 * @category guards
 * @since 0.1.0
 */
export const isDenial = (status: number): boolean => status in denials

/**
 * Classifies a response with a non-success status. After a redirect the outcome is uncertain, because the client cannot
 * determine which server rejected the request.
 *
 * @category constructors
 * @since 0.1.0
 */
export const ofStatus = (status: number, isRedirected: boolean): HttpFailure => ({
  reason: denials[status] ?? "Refused",
  detail: `it responded with HTTP status ${status}`,
  isCertain: !isRedirected && rejections.includes(status)
})

/** Node errors that occur before anything is sent. Browsers hide the cause, so a browser's request may have arrived. */
const unsent = /ECONNREFUSED|ENOTFOUND|EAI_AGAIN|EHOSTUNREACH|ENETUNREACH|CONNECT_TIMEOUT|INVALID_URL|bad port/
/** TLS handshake errors, which also precede the request. Not all of OpenSSL's error names contain "CERT". */
const untrusted = /CERT|CRL_|ERR_(?:SSL|TLS)|UNABLE_TO_|INVALID_(?:CA|PURPOSE)|PATH_LENGTH_EXCEEDED|HOSTNAME_MISMATCH/

/** Returns the codes and messages of an error and its causes. */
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
 * Classifies an error thrown by `fetch`.
 *
 * @category constructors
 * @since 0.1.0
 */
export const ofError = (error: unknown): HttpFailure => {
  const detail = linesOf(error).join(": ")
  const isUntrusted = untrusted.test(detail)
  return { reason: isUntrusted ? "Certificate" : "Absent", detail, isCertain: isUntrusted || unsent.test(detail) }
}
