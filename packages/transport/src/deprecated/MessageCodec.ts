/** @deprecated Use `EnvelopeCodec`. */
export * from "../internal/wire/messageCodec.ts"
