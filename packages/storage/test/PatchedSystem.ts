/** Patches functions of `node:fs` until the scope closes, to emulate other systems. */
import { Effect } from "effect"
import fs from "node:fs"
import { syncBuiltinESMExports } from "node:module"

const replace = (calls: object): void => {
  Object.assign(fs, calls)
  syncBuiltinESMExports()
}

export const patched = (calls: (original: typeof fs) => object) =>
  Effect.acquireRelease(
    Effect.sync(() => {
      const original = { ...fs }
      const changed = calls(original)
      replace(changed)
      return Object.fromEntries(Object.entries(original).filter(([name]) => name in changed))
    }),
    (original) => Effect.sync(() => replace(original))
  )

type Done = (error: Error | null, count: number) => void

/**
 * Limits each positional write until the scope closes. `limit` receives the size of the write, and returns the number
 * of bytes to write or the error to fail with.
 */
export const limitWrites = (limit: (size: number) => number | Error) =>
  patched(({ write, writeSync }) => ({
    writeSync: (descriptor: number, bytes: Buffer, offset: number, size: number, position: number) => {
      const allowed = limit(size)
      if (typeof allowed !== "number") throw allowed
      return writeSync(descriptor, bytes, offset, allowed, position)
    },
    write: (descriptor: number, bytes: Buffer, offset: number, size: number, position: number, done: Done) => {
      const allowed = limit(size)
      if (typeof allowed !== "number") return done(allowed, 0)
      write(descriptor, bytes, offset, allowed, position, done)
    }
  }))

/** An operating system error. */
export const systemError = (code: string): NodeJS.ErrnoException => Object.assign(new Error(code), { code })
