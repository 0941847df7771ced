/**
 * Observes a signal without handling it.
 *
 * Any listener disables a signal's default action, and many handlers count the listeners to decide whether they must
 * end the process. The observer therefore listens only while the application does, runs first, and has removed itself
 * by the time that the application's listeners run.
 */

export interface Emitter {
  readonly on: (event: string, listener: (event: unknown) => void) => unknown
  readonly off: (event: string, listener: (event: unknown) => void) => unknown
  readonly prependListener: (event: string, listener: () => void) => unknown
  readonly listenerCount: (event: string) => number
}

export interface SignalObserver {
  readonly start: () => void
  readonly stop: () => void
}

/** `onSignal` runs once, when the application's handlers are about to receive the signal. */
export const make = (host: Emitter, signal: string, onSignal: () => void): SignalObserver => {
  let stage: "Stopped" | "Waiting" | "Listening" = "Stopped"

  const listener = (): void => {
    stop()
    onSignal()
  }

  const leave = (next: typeof stage): void => {
    const wasListening = stage === "Listening"
    stage = next
    if (wasListening) host.off(signal, listener)
  }

  const moveToFront = (): void => {
    if (stage === "Stopped") return
    leave("Waiting")
    if (host.listenerCount(signal) === 0) return
    host.prependListener(signal, listener)
    stage = "Listening"
  }

  // Node emits this event before it adds the listener.
  const onAdded = (event: unknown, added?: unknown): void => {
    if (event === signal && added !== listener) void Promise.resolve().then(moveToFront)
  }

  const onRemoved = (event: unknown): void => {
    if (event === signal && stage === "Listening" && host.listenerCount(signal) <= 1) leave("Waiting")
  }

  const start = (): void => {
    stage = "Waiting"
    host.on("newListener", onAdded)
    host.on("removeListener", onRemoved)
    moveToFront()
  }

  const stop = (): void => {
    host.off("newListener", onAdded)
    host.off("removeListener", onRemoved)
    leave("Stopped")
  }

  return { start, stop }
}
