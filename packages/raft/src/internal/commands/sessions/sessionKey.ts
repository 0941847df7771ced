/** Session keys: eight random bytes, written in hexadecimal in the session table and by clients. */
import * as Effect from "effect/Effect"
import { makeGenerator } from "../../primitives/uniqueIds.ts"

export const toHex = (key: Uint8Array): string => Array.from(key, (byte) => byte.toString(16).padStart(2, "0")).join("")

export const fromHex = (hex: string): Uint8Array =>
  Uint8Array.from({ length: hex.length / 2 }, (_, i) => Number.parseInt(hex.slice(2 * i, 2 * i + 2), 16))

/**
 * A key generator for clients and operators. They have no ID to use as a seed, so this effect forks an empty fiber and
 * uses the fiber's ID, which is unique in the process. The generator never returns a key with a first byte of 0,
 * because such keys are reserved for nodes.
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
