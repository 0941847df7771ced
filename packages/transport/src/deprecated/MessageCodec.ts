/** @deprecated This module is internal. */
export * from "../internal/wire/messageCodec.ts"
