/**
 * What a node does for the process around it, so that the process ends in good order.
 *
 * - SIGHUP, from a closed terminal or a tool that rotates logs, would end the process at once, and the other members
 *   would have to elect a leader. So it does the same as SIGTERM, if the program has a listener for that.
 * - An HTTP server closes before the node behind it, and Node's server waits for clients that keep asking on their
 *   connections. So once it closes, each connection ends with its answer.
 *
 * Both need Node, or a runtime that has the same interfaces. Elsewhere nothing happens.
 */
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import type { Fatal } from "../../RaftError.ts"
import * as ExitCodes from "../lifecycle/exitCodes.ts"

interface Process {
  exitCode?: number | string | null | undefined
  readonly pid: number
  readonly exit: (code: number) => void
  readonly kill: (pid: number, signal: string) => unknown
  readonly on: (event: string, listener: () => void) => unknown
  readonly off: (event: string, listener: () => void) => unknown
  readonly emit: (event: string, signal: string) => boolean
  readonly listenerCount: (event: string) => number
  readonly getBuiltinModule?: (name: string) => unknown
}

declare const process: Process | undefined
declare const queueMicrotask: (task: () => void) => void

/** What Node tells of each HTTP request. */
interface Exchange {
  readonly server: { readonly listening: boolean; readonly closeIdleConnections: () => void }
  readonly response: { readonly headersSent: boolean; readonly setHeader: (name: string, value: string) => void }
}

type Turn = (name: string, listener: (exchange: Exchange) => void) => void

/** Node marks these channels experimental. Without them a busy server closes later. */
const channels = {
  "http.server.request.start": ({ response, server }: Exchange) => {
    if (!server.listening && !response.headersSent) response.setHeader("connection", "close")
  },
  // A request that came before the server closed has an answer that keeps the connection.
  "http.server.response.finish": ({ server }: Exchange) => {
    if (!server.listening) queueMicrotask(() => server.closeIdleConnections())
  }
}

/** Finds a field of one of Node's modules. */
const builtin = (host: Process, module: string, field: string): unknown => {
  const found = host.getBuiltinModule?.(`node:${module}`)
  return typeof found === "object" && found !== null ? Reflect.get(found, field) : undefined
}

const isTurn = (value: unknown): value is Turn => typeof value === "function"

const turn = (host: Process, direction: "subscribe" | "unsubscribe"): void => {
  const turned = builtin(host, "diagnostics_channel", direction)
  if (isTurn(turned)) { for (const [name, listener] of Object.entries(channels)) turned(name, listener) }
}

/** Does what SIGTERM does, or what the system would have done without this listener. */
const hangUp = (): void => {
  // The program may have a meaning of its own for the signal, such as to read its settings again.
  if (process === undefined || process.listenerCount("SIGHUP") > 1) return
  if (process.listenerCount("SIGTERM") > 0) {
    process.exitCode = ExitCodes.hungUp
    process.emit("SIGTERM", "SIGTERM")
    return
  }
  process.off("SIGHUP", hangUp)
  process.kill(process.pid, "SIGHUP")
}

/** The nodes that run in this process. They share the listeners. */
const nodes = new Set<object>()

/** Attends to the process until the scope closes. */
export const attend: Effect.Effect<void, never, Scope.Scope> = Effect.suspend(() => {
  if (typeof process === "undefined") return Effect.void
  const host = process
  const node = {}
  const begin = Effect.sync(() => {
    nodes.add(node)
    if (nodes.size > 1) return
    host.on("SIGHUP", hangUp)
    turn(host, "subscribe")
  })
  const end = Effect.sync(() => {
    nodes.delete(node)
    if (nodes.size > 0) return
    host.off("SIGHUP", hangUp)
    turn(host, "unsubscribe")
  })
  return Effect.acquireRelease(begin, () => end)
})

/** How long the other threads have to write the log of this one, in milliseconds. */
const lastWords = 100

/** Ends the process after the node has stopped itself, and has logged the reason. */
export const end = (fatal: Fatal): Effect.Effect<void> =>
  Effect.suspend(() => {
    if (fatal.reason === "Stopped" || typeof process === "undefined") return Effect.void
    const host = process
    // A worker thread can only end itself by `exit`.
    return builtin(host, "worker_threads", "isMainThread") === false
      ? Effect.delay(Effect.sync(() => void host.kill(host.pid, "SIGKILL")), lastWords)
      : Effect.sync(() => host.exit(ExitCodes.ofFatal(fatal)))
  })
