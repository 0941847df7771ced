/**
 * A test certificate authority. It encodes X.509 directly, so the tests need no external tool and no checked-in
 * certificates that could expire.
 */
import { generateKeyPairSync, type KeyObject, sign } from "node:crypto"

/** Encodes an ASN.1 value in DER: tag, length and content. */
const der = (tag: number, ...content: ReadonlyArray<Uint8Array>): Buffer => {
  const body = Buffer.concat(content)
  const [high, low] = [body.length >> 8, body.length & 0xff]
  const size = body.length < 128 ? [low] : high === 0 ? [0x81, low] : [0x82, high, low]
  return Buffer.concat([Buffer.of(tag, ...size), body])
}

const sequence = (...content: ReadonlyArray<Uint8Array>) => der(0x30, ...content)
const text = (value: string) => der(0x0c, Buffer.from(value))
const time = (value: string) => der(0x18, Buffer.from(value))
const oid = (hex: string) => der(0x06, Buffer.from(hex, "hex"))

const ecdsaWithSha256 = sequence(oid("2a8648ce3d040302"))
const commonName = (name: string) => sequence(der(0x31, sequence(oid("550403"), text(name))))

const extension = (id: string, value: Uint8Array) => sequence(oid(id), der(0x04, value))
const isAuthority = extension("551d13", sequence(der(0x01, Buffer.of(0xff))))
const alternativeNames = (names: ReadonlyArray<string>) =>
  extension("551d11", sequence(...names.map((name) => der(0x82, Buffer.from(name)))))

const usageOf = { serverAuth: "2b06010505070301", clientAuth: "2b06010505070302" }
const limitedTo = (usages: NonNullable<Subject["usages"]>) =>
  extension("551d25", sequence(...usages.map((usage) => oid(usageOf[usage]))))

const pem = (label: string, bytes: Buffer): Buffer => {
  const lines = bytes.toString("base64").match(/.{1,64}/g) ?? []
  return Buffer.from([`-----BEGIN ${label}-----`, ...lines, `-----END ${label}-----`, ""].join("\n"))
}

interface Subject {
  readonly name: string
  /** DNS names. If omitted, the certificate has only a common name. */
  readonly alternatives?: ReadonlyArray<string>
  /** The validity period, in the format `20991231235959Z`. */
  readonly from?: string
  readonly until?: string
  /** The extended key usages. If omitted, usage is unrestricted. */
  readonly usages?: ReadonlyArray<"serverAuth" | "clientAuth">
}

let serial = 0

export class Authority {
  readonly certificate: Buffer
  readonly #name: string
  readonly #key: KeyObject

  /** Self-signed, unless `parent` is given. */
  constructor(name: string, parent?: Authority) {
    const { privateKey, publicKey } = generateKeyPairSync("ec", { namedCurve: "P-256" })
    this.#name = name
    this.#key = privateKey
    this.certificate = (parent ?? this).#sign({ name }, publicKey, [isAuthority])
  }

  /** Issues a certificate and its key, as PEM. */
  issue(subject: Subject): { readonly certificate: Buffer; readonly key: Buffer } {
    const { privateKey, publicKey } = generateKeyPairSync("ec", { namedCurve: "P-256" })
    const names = subject.alternatives === undefined ? [] : [alternativeNames(subject.alternatives)]
    if (subject.usages !== undefined) names.push(limitedTo(subject.usages))
    return {
      certificate: this.#sign(subject, publicKey, names),
      key: Buffer.from(privateKey.export({ type: "pkcs8", format: "pem" }))
    }
  }

  #sign(
    { from = "20000101000000Z", name, until = "20991231235959Z" }: Subject,
    key: KeyObject,
    extensions: ReadonlyArray<Buffer>
  ): Buffer {
    const certified = sequence(
      der(0xa0, der(0x02, Buffer.of(2))),
      der(0x02, Buffer.of(++serial & 0x7f)),
      ecdsaWithSha256,
      commonName(this.#name),
      sequence(time(from), time(until)),
      commonName(name),
      key.export({ type: "spki", format: "der" }),
      ...(extensions.length === 0 ? [] : [der(0xa3, sequence(...extensions))])
    )
    const signature = der(0x03, Buffer.of(0), sign("sha256", certified, this.#key))
    return pem("CERTIFICATE", sequence(certified, ecdsaWithSha256, signature))
  }
}
