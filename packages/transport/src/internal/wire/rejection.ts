/** Refusals on the wire. Nodes of any two versions read them, so what a refusal begins with never changes. */
import type * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import type { Buffer } from "node:buffer"
import { headerBytes, Kind, seal } from "../../Frame.ts"
import { decodeWith } from "./byteReader.ts"
import { ByteWriter, textSize } from "./byteWriter.ts"
import type { WireError } from "./wireError.ts"

/** Longer sentences are cut. */
const maxRefusalBytes = 2048

/**
 * Why a node refuses another one. The place of a code is its number on the wire.
 *
 * - `Other`: for a reason that came with a later version; the sentence says which
 * - `Protocol`: the two nodes have no protocol in common
 * - `Cluster`: they belong to clusters with different names
 * - `Self`: both have the same name
 * - `Name`: another node answered than the one that was dialled
 * - `Duplicate`: they are connected already
 * - `Full`: there are too many connections
 * - `Secret`: one of them does not know the secret of the other
 * - `Certificate`: a certificate is missing, not trusted, or names another node; or only one of the nodes uses TLS
 * - `Origin`: the log of one node does not belong to the cluster of the other
 *
 * @category models
 * @since 0.1.0
 */
export const refusalCodes = [
  "Other",
  "Protocol",
  "Cluster",
  "Self",
  "Name",
  "Duplicate",
  "Full",
  "Secret",
  "Certificate",
  "Origin"
] as const

/**
 * One node refuses another one; `detail` is a sentence for operators.
 *
 * @category errors
 * @since 0.1.0
 */
export class Refusal extends Schema.TaggedError<Refusal>()("Refusal", {
  code: Schema.Literals(refusalCodes),
  detail: Schema.String
}) {
  override get message() {
    return this.detail
  }
}

/**
 * @category constructors
 * @since 0.1.0
 */
export const refuse = (code: Refusal["code"], detail: string): Refusal => new Refusal({ code, detail })

/**
 * @category encoding
 * @since 0.1.0
 */
export const encodeRefusal = ({ code, detail }: Refusal): ReadonlyArray<Uint8Array> => {
  // `encodeInto` writes whole characters only.
  const { read } = new TextEncoder().encodeInto(detail, new Uint8Array(maxRefusalBytes))
  const told = detail.slice(0, read)
  const writer = new ByteWriter(headerBytes + 1 + textSize(told), headerBytes)
  writer.u8(refusalCodes.indexOf(code))
  writer.text(told)
  return seal(Kind.refusal, writer.buffer)
}

/**
 * The refusal in a payload of any version.
 *
 * @category decoding
 * @since 0.1.0
 */
export const decodeRefusal = (payload: Buffer): Result.Result<Refusal, WireError> =>
  decodeWith(payload, (reader) => {
    const refusal = refuse(refusalCodes[reader.u8()] ?? "Other", reader.text(maxRefusalBytes))
    reader.rest() // What later versions add.
    return refusal
  })
