/** The key of a session is eight bytes. The ledger and the clients write it as hexadecimal text. */
import * as Effect from "effect/Effect"
import { drawer } from "../../primitives/uniqueIds.ts"

export const toText = (key: Uint8Array): string =>
  Array.from(key, (byte) => byte.toString(16).padStart(2, "0")).join("")

export const fromText = (text: string): Uint8Array =>
  Uint8Array.from({ length: text.length / 2 }, (_, place) => Number.parseInt(text.slice(2 * place, 2 * place + 2), 16))

/**
 * Draws the keys of clients and operators, which have no names yet. No two fibers of a process have the same id, so a
 * fiber that does nothing else gives one. The first byte is never 0, as it is for nodes.
 */
export const drawerOfClient = Effect.gen(function*() {
  const { id } = yield* Effect.forkChild(Effect.void)
  const draw = yield* drawer(`client ${id}`)
  return () => {
    const key = draw()
    return key.with(0, Math.max(1, key[0] ?? 0))
  }
})

/** A name that no other client has. */
export const drawName = Effect.map(drawerOfClient, (draw) => toText(draw()))
