/** Keeps clients from using up the process's file descriptors, without which the log could not open its next file. */
import * as Effect from "effect/Effect"
import { readFileSync } from "node:fs"
import type { TcpOptions } from "../../TcpOptions.ts"

/** The process's limit of open files. It is infinite if it is unknown, as outside Linux. */
export const read: Effect.Effect<number> = Effect.sync(() => {
  try {
    const [, limit] = /^Max open files +(\d+)/m.exec(readFileSync("/proc/self/limits", "latin1")) ?? []
    return limit === undefined ? Number.POSITIVE_INFINITY : Number(limit)
  } catch {
    return Number.POSITIVE_INFINITY
  }
})

/**
 * Lowers `maxClients`, so that inbound connections leave a quarter of `files` to the log and the application. Clients
 * keep an eighth if `maxConnections` alone would take the rest.
 */
export const maxClientsOf = (
  { maxClients = 0, maxConnections }: Pick<TcpOptions, "maxClients" | "maxConnections">,
  files: number
): number => Math.min(maxClients, Math.floor(Math.max(0.75 * files - maxConnections, files / 8)))
