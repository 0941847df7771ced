/**
 * Reads certificates and private keys in the forms in which tools, editors and people save them: PEM or DER; with a
 * byte-order mark, in UTF-16, with any line ends or `\n` in their place, indented, or with other text around.
 */
import type { Buffer } from "node:buffer"
import { createPrivateKey, type KeyObject, X509Certificate } from "node:crypto"

/** Only in UTF-16 a text can begin with one of these two bytes. */
const textOf = (bytes: Buffer): string => {
  const encoding = bytes[0] === 0xff ? "utf-16le" : bytes[0] === 0xfe ? "utf-16be" : "utf-8"
  return new TextDecoder(encoding).decode(bytes)
}

/** The PEM blocks whose label matches, in lines of 64 characters. Throws if one of them has no end. */
const blocksIn = (text: string, label: string): ReadonlyArray<string> =>
  [...text.matchAll(new RegExp(`-----BEGIN (${label})-----`, "g"))].map(({ 1: name = "", index }) => {
    const mark = `-----END ${name}-----`
    const next = text.indexOf("-----BEGIN ", index + 1)
    const end = text.indexOf(mark, index)
    if (end < 0 || (next >= 0 && next < end)) {
      const line = text.slice(0, index).split(/\r\n|\r|\n/).length
      throw new Error(`the ${name} that begins in line ${line} has no end: the file was cut off or damaged there`)
    }
    const first = `-----BEGIN ${name}-----`
    const body = text.slice(index + first.length, end).replaceAll(/\s|\\n/g, "")
    return [first, ...body.match(/.{1,64}/g) ?? [], mark, ""].join("\n")
  })

/** ASN.1, in which DER files are written, begins with this byte here. */
const isBinary = (bytes: Buffer): boolean => bytes[0] === 0x30

/** All certificates of a file, in their order. Throws if there are none. */
export const certificatesIn = (bytes: Buffer): ReadonlyArray<X509Certificate> => {
  const text = textOf(bytes)
  const blocks = blocksIn(text, "(?:X509 |TRUSTED )?CERTIFICATE")
  if (blocks.length > 0) return blocks.map((block) => new X509Certificate(block))
  if (isBinary(bytes)) {
    try {
      return [new X509Certificate(bytes)]
    } catch {
      throw new Error("it is no certificate: a .p12, .pfx or .p7b file has to be converted to PEM with openssl")
    }
  }
  throw new Error(bytes.length === 0 ? "it is empty" : `it has ${foundIn(text)} and no certificate`)
}

const foundIn = (text: string): string => {
  const label = /-----BEGIN ([A-Z0-9 ]+)-----/.exec(text)?.[1]
  return label === undefined ? "other text" : `a ${label}`
}

/** The first private key of a file. Throws if there is none. */
export const keyIn = (bytes: Buffer): KeyObject => {
  const text = textOf(bytes)
  const [block] = blocksIn(text, "(?:[A-Z0-9]+ )?PRIVATE KEY")
  if (block !== undefined) {
    if (/BEGIN ENCRYPTED|Proc-Type/.test(block)) {
      throw new Error("it is encrypted with a passphrase: save it without one, with openssl pkey")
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
      // One of the other types, perhaps.
    }
  }
  throw new Error("it is no private key that can be used without a passphrase")
}
