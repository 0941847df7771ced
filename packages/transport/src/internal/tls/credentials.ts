/**
 * The certificates and the key of a node, from files or given as bytes.
 *
 * The files are read again for each new connection, which is rare and costs less than the handshake. So they can be
 * replaced at any time, on any file system, and without a signal. If new files are invalid, or if the other nodes would
 * refuse them now, that is logged once, and the previous ones stay in use.
 *
 * @since 0.1.0
 */
import * as Redacted from "effect/Redacted"
import * as Result from "effect/Result"
import { Buffer } from "node:buffer"
import { readFileSync } from "node:fs"
import { createSecureContext, type SecureContext } from "node:tls"
import * as CertificateValidation from "./certificateValidation.ts"
import { certificatesIn, keyIn } from "./pem.ts"

/**
 * Each as PEM or DER: the path of a file, or its content.
 *
 * The certificate of a node names the node: one of the DNS names among its subject alternative names is the id of the
 * node. If the certificate has no alternative names, the common name of its subject counts. The name must be the same
 * in every letter: there are no wildcards, and `N1` is not `n1`. The name of the host does not matter. If the
 * certificate limits its usages, it needs both, for servers and for clients, because nodes dial each other.
 *
 * @category models
 * @since 0.1.0
 */
export interface Options {
  /** The certificate that this node shows, and those between it and the authority. */
  readonly certificate: string | Uint8Array
  readonly key: string | Redacted.Redacted<Uint8Array>
  /** The authority, or several, whose certificates this node accepts. Better one that certifies this cluster alone. */
  readonly authority: string | Uint8Array
  /**
   * Whether a node that dials has to show a certificate too. Default: true. With `false`, set a `secret` as well:
   * otherwise everybody who reaches the port can act as a node.
   */
  readonly isMutual?: boolean
}

/**
 * What new connections use.
 *
 * @category models
 * @since 0.1.0
 */
export interface Current {
  readonly material: { readonly cert: Buffer; readonly key: Buffer; readonly ca: Buffer }
  readonly context: SecureContext
  /** The bytes that `material` was made of. */
  readonly sources?: Sources
}

interface Sources {
  readonly certificate: Buffer
  readonly key: Buffer
  readonly authority: Buffer
}

/**
 * The certificates and the key of one node, as they are now.
 *
 * @category models
 * @since 0.1.0
 */
export class Credentials {
  readonly isMutual: boolean
  /** Is called with what is wrong with new files, once for each fault, and whether they are in use all the same. */
  onFault: (detail: string, isUsed?: boolean) => void = () => {}
  /** Says why the other nodes would refuse what was read; undefined if they would not. */
  judge: (found: Current) => string | undefined = () => undefined
  readonly #options: Options
  #current: Current
  /** The fault that was reported last. */
  #reported: string | undefined

  constructor(options: Options, current: Current) {
    this.isMutual = options.isMutual !== false
    this.#options = options
    this.#current = current
  }

  /** Reads the files, and uses them if they are valid. Returns the same object until they change. */
  get current(): Current {
    const found = load(this.#options, this.#current)
    const isNew = Result.isSuccess(found) && found.success !== this.#current
    const fault = Result.isFailure(found) ? found.failure : isNew ? this.judge(found.success) : undefined
    // Where the previous ones are refused as well, the new ones can only be better.
    const isBetter = isNew && (fault === undefined || this.judge(this.#current) !== undefined)
    if (isBetter) this.#current = found.success
    if (fault !== undefined && fault !== this.#reported) this.onFault(fault, isBetter)
    this.#reported = fault
    return this.#current
  }
}

/**
 * Says why other nodes would refuse the certificate at the time `now`; undefined if they would not. A client has no
 * `node`.
 *
 * @category getters
 * @since 0.1.0
 */
export const faultOf = (
  { material }: Current,
  { isMutual, node, now }: { readonly isMutual: boolean; readonly node: string | undefined; readonly now: number }
): string | undefined => {
  const [certificates, authorities] = [certificatesIn(material.cert), certificatesIn(material.ca)]
  return CertificateValidation.faultOf({ certificates, authorities, isMutual }, node, now)
}

/**
 * The certificate of the node, or one between it and the authority, whichever expires first, and when that is.
 *
 * @category getters
 * @since 0.1.0
 */
export const firstToExpire = ({ material }: Current): { readonly subject: string; readonly until: number } => {
  const ends = certificatesIn(material.cert).map(({ subject, validTo }) => ({ subject, until: Date.parse(validTo) }))
  return ends.reduce((first, each) => each.until < first.until ? each : first)
}

/**
 * Reads and checks everything, or says what is wrong. Returns `before` if nothing has changed since.
 *
 * @category constructors
 * @since 0.1.0
 */
export const load = (options: Options, before?: Current): Result.Result<Current, string> => {
  try {
    const sources = {
      certificate: attempt("certificate", () => read(options.certificate)),
      key: attempt("key", () => read(options.key)),
      authority: attempt("authority", () => read(options.authority))
    }
    if (before?.sources !== undefined && isSame(sources, before.sources)) return Result.succeed(before)
    const material = prepare(sources)
    const context = createSecureContext({ ...material, minVersion: "TLSv1.3", allowPartialTrustChain: true })
    return Result.succeed({ material, context, sources })
  } catch (cause) {
    return Result.fail(cause instanceof Error ? cause.message : String(cause))
  }
}

/** Brings everything into the form and the order that OpenSSL needs. */
const prepare = (sources: Sources): Current["material"] => {
  const key = attempt("key", () => keyIn(sources.key))
  const chain = attempt("certificate", () => certificatesIn(sources.certificate))
  const own = chain.find((certificate) => certificate.checkPrivateKey(key))
  if (own === undefined) throw new Error("the key belongs to another certificate")
  // With a partial chain, OpenSSL trusts whatever is in this list.
  const authorities = attempt("authority", () => certificatesIn(sources.authority)).filter(({ ca }) => ca)
  if (authorities.length === 0) throw new Error("authority: its certificate is that of no authority")
  return {
    cert: Buffer.from([own, ...chain.filter((certificate) => certificate !== own)].join("")),
    key: Buffer.from(key.export({ type: "pkcs8", format: "pem" })),
    ca: Buffer.from(authorities.join(""))
  }
}

/** Names the option in the error. */
const attempt = <A>(option: string, run: () => A): A => {
  try {
    return run()
  } catch (cause) {
    throw new Error(`${option}: ${cause instanceof Error ? cause.message : cause}`, { cause })
  }
}

/** `-----BEGIN` in Base64. */
const encodedBeginning = "LS0tLS1CRUdJTi"

/**
 * The content that somebody has given in the place of a path, as platforms without files need it: PEM, or Base64 of it.
 * Taken for a path, a private key would be printed by the error.
 */
const contentIn = (text: string): Buffer | undefined => {
  if (text.includes("-----BEGIN ")) return Buffer.from(text)
  return text.startsWith(encodedBeginning) ? Buffer.from(text, "base64") : undefined
}

const read = (source: Options["certificate"] | Options["key"]): Buffer => {
  if (source === "") throw new Error("the path is empty")
  if (typeof source === "string") return contentIn(source) ?? readFileSync(source)
  return Buffer.from(Redacted.isRedacted(source) ? Redacted.value(source) : source)
}

const isSame = (one: Sources, other: Sources): boolean =>
  one.certificate.equals(other.certificate) && one.key.equals(other.key) && one.authority.equals(other.authority)
