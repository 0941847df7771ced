/**
 * Bytes as Base64, for the chunks of a snapshot. The encoding is that of `Schema.Uint8ArrayFromBase64`, which runs in
 * JavaScript on Node 24. This schema uses the platform's `Buffer` if there is one.
 */
import * as Schema from "effect/Schema"
import * as SchemaTransformation from "effect/SchemaTransformation"

interface NativeCodec {
  from(text: string, encoding: "base64"): Uint8Array
  from(memory: ArrayBufferLike, offset: number, length: number): { toString(encoding: "base64"): string }
}

declare const Buffer: NativeCodec | undefined

const schemaOf = (native: NativeCodec) =>
  Schema.String.pipe(Schema.decodeTo(
    Schema.Uint8Array,
    SchemaTransformation.transform<Uint8Array, string>({
      decode: (text) => {
        // Return a plain view, because `slice` does not copy a `Buffer`.
        const { buffer, byteLength, byteOffset } = native.from(text, "base64")
        return new Uint8Array(buffer, byteOffset, byteLength)
      },
      encode: ({ buffer, byteLength, byteOffset }) => native.from(buffer, byteOffset, byteLength).toString("base64")
    })
  ))

/** `Buffer` skips invalid characters, so the receiver must check the size or the checksum of the bytes. */
export const Bytes: Schema.Codec<Uint8Array, string> = typeof Buffer === "undefined"
  ? Schema.Uint8ArrayFromBase64
  : schemaOf(Buffer)
