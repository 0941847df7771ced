/**
 * A tolerant parser for certificates and private keys in PEM or DER. It accepts a byte order mark, UTF-16, any line
 * ending or a literal `\n`, indentation and surrounding text.
 */
import type { Buffer } from "node:buffer"
import { createPrivateKey, type KeyObject, X509Certificate } from "node:crypto"

/** Decodes bytes to a string. Only UTF-16 text can start with 0xff or 0xfe. */
const textOf = (bytes: Buffer): string => {
  const encoding = bytes[0] === 0xff ? "utf-16le" : bytes[0] === 0xfe ? "utf-16be" : "utf-8"
  return new TextDecoder(encoding).decode(bytes)
}

/** The PEM blocks with a matching label, rewrapped to 64 columns. Throws if a block is unterminated. */
const blocksIn = (text: string, label: string): ReadonlyArray<string> =>
  [...text.matchAll(new RegExp(`-----BEGIN (${label})-----`, "g"))].map(({ 1: name = "", index }) => {
    const mark = `-----END ${name}-----`
    const next = text.indexOf("-----BEGIN ", index + 1)
    const end = text.indexOf(mark, index)
    if (end < 0 || (next >= 0 && next < end)) {
      const line = text.slice(0, index).split(/\r\n|\r|\n/).length
      throw new Error(`the ${name} that starts on line ${line} has no END line: the file is truncated or corrupt`)
    }
    const first = `-----BEGIN ${name}-----`
    const body = text.slice(index + first.length, end).replaceAll(/\s|\\n/g, "")
    return [first, ...body.match(/.{1,64}/g) ?? [], mark, ""].join("\n")
  })

/** DER certificates and keys start with the ASN.1 SEQUENCE tag. */
const isBinary = (bytes: Buffer): boolean => bytes[0] === 0x30

/** Parses all certificates in a file, in order. Throws if there are none. */
export const certificatesIn = (bytes: Buffer): ReadonlyArray<X509Certificate> => {
  const text = textOf(bytes)
  const blocks = blocksIn(text, "(?:X509 |TRUSTED )?CERTIFICATE")
  if (blocks.length > 0) return blocks.map((block) => new X509Certificate(block))
  if (isBinary(bytes)) {
    try {
      return [new X509Certificate(bytes)]
    } catch {
      throw new Error("it is not a certificate: convert a .p12, .pfx or .p7b file to PEM with openssl")
    }
  }
  throw new Error(bytes.length === 0 ? "it is empty" : `it has ${foundIn(text)} and no certificate`)
}

const foundIn = (text: string): string => {
  const label = /-----BEGIN ([A-Z0-9 ]+)-----/.exec(text)?.[1]
  return label === undefined ? "other text" : `a ${label}`
}

/** Parses the first private key in a file. Throws if there is none. */
export const keyIn = (bytes: Buffer): KeyObject => {
  const text = textOf(bytes)
  const [block] = blocksIn(text, "(?:[A-Z0-9]+ )?PRIVATE KEY")
  if (block !== undefined) {
    if (/BEGIN ENCRYPTED|Proc-Type/.test(block)) {
      throw new Error("it is encrypted with a passphrase: remove the passphrase with openssl pkey")
    }
    return createPrivateKey(block)
  }
  if (!isBinary(bytes)) {
    throw new Error(bytes.length === 0 ? "it is empty" : `it has ${foundIn(text)} and no private key`)
  }
  for (const type of ["pkcs8", "pkcs1", "sec1"] as const) {
    try {
      return createPrivateKey({ key: bytes, format: "der", type })
    } catch {
      // Try the next type.
    }
  }
  throw new Error("it is not an unencrypted private key")
}
