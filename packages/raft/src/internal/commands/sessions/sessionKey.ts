/** Session keys: eight random bytes, written in hexadecimal in the session table and by clients. */
import * as Effect from "effect/Effect"
import { makeGenerator } from "../../primitives/uniqueIds.ts"

export const toHex = (key: Uint8Array): string => Array.from(key, (byte) => byte.toString(16).padStart(2, "0")).join("")

export const fromHex = (hex: string): Uint8Array =>
  Uint8Array.from({ length: hex.length / 2 }, (_, i) => Number.parseInt(hex.slice(2 * i, 2 * i + 2), 16))

/**
 * A key generator for clients and operators, which have no ID yet. It is seeded with the ID of an otherwise unused
 * fiber, which is unique in the process. A key's first byte is never 0, which is reserved for nodes.
 */
export const clientKeyGenerator = Effect.gen(function*() {
  const { id } = yield* Effect.forkChild(Effect.void)
  const generate = yield* makeGenerator(`client ${id}`)
  return () => {
    const key = generate()
    return key.with(0, Math.max(1, key[0] ?? 0))
  }
})

/** Generates a unique client ID. */
export const generateClientId = Effect.map(clientKeyGenerator, (generate) => toHex(generate()))
