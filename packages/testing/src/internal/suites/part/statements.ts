/**
 * Pauses at each statement of the application's code, with the debugger of Node.js.
 *
 * Stepping alone would miss statements. At a `yield` or an `await`, V8 skips everything until that function resumes,
 * such as the body of an `Effect.sync`. So stepping starts again at each operation of the fiber and at each callback of
 * the event loop, and each function that was entered gets breakpoints, for the statements after a call that suspends.
 */
import { assert } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { Scheduler } from "effect/Scheduler"

interface Location {
  readonly scriptId: string
  readonly lineNumber: number
  readonly columnNumber?: number
}

interface Frame {
  readonly functionName: string
  readonly location: Location
  readonly scopeChain: ReadonlyArray<
    { readonly type: string; readonly startLocation?: Location; readonly endLocation?: Location }
  >
}

interface Result {
  readonly locations?: ReadonlyArray<Location>
}

interface Events {
  readonly "Debugger.scriptParsed": { readonly scriptId: string; readonly url: string }
  readonly "Debugger.paused": { readonly callFrames: ReadonlyArray<Frame> }
}

interface Session {
  readonly connect: () => void
  readonly disconnect: () => void
  readonly on: <Name extends keyof Events>(name: Name, listener: (event: { params: Events[Name] }) => void) => void
  /** A session of the same thread calls `done` before `post` returns. */
  readonly post: (method: string, parameters?: object, done?: (error: unknown, result?: Result) => void) => void
}

interface Modules {
  readonly "node:inspector": { readonly Session: new () => Session }
  readonly "node:vm": { readonly runInThisContext: (code: string) => () => void }
  readonly "node:async_hooks": {
    readonly createHook: (hooks: { before: () => void }) => { enable: () => void; disable: () => void }
  }
}

declare const process: { readonly getBuiltinModule: <Name extends keyof Modules>(name: Name) => Modules[Name] }

/** Bounds the time, because a pause takes a few milliseconds. */
const maxPauses = 20_000

const dependencies = String.raw`[\\/]node_modules[\\/]`

const trapName = "effectRaftResumeStepping"

/** Sets a breakpoint at each statement of a frame's function and of its nested functions, unless `known` has it. */
const setBreakpoints = (session: Session, { scopeChain }: Frame, known: Set<string>): void => {
  const { endLocation: end, startLocation: start } = scopeChain.find(({ type }) => type === "local") ?? {}
  const key = JSON.stringify(start)
  if (start === undefined || known.has(key)) return
  known.add(key)
  session.post("Debugger.getPossibleBreakpoints", { start, end }, (_, result) => {
    for (const location of result?.locations ?? []) session.post("Debugger.setBreakpoint", { location })
  })
}

/**
 * Returns the step that leaves Node's own code, given the script of each frame, innermost first, if it is Node's. The
 * event loop is stepped through, because it is about to call the application. Its hooks call only the trap.
 */
const stepInBuiltin = ([script, ...callers]: ReadonlyArray<string | undefined>) =>
  callers.includes(undefined) || callers.length > 0 && script?.includes("async_hooks") === true
    ? "Debugger.stepOut"
    : "Debugger.stepInto"

const attach = (onPause: () => void) => {
  const session = new (process.getBuiltinModule("node:inspector").Session)()
  // The function is a script of its own, because this file is among the `dependencies` once it is installed.
  const trap = process.getBuiltinModule("node:vm").runInThisContext(`(function ${trapName}() { debugger })`)
  const hook = process.getBuiltinModule("node:async_hooks").createHook({ before: () => trap() })
  const counts = { pauses: 0, statements: 0 }
  const known = new Set<string>()
  const builtins = new Map<string, string>()
  session.connect()
  session.on("Debugger.scriptParsed", ({ params: { scriptId, url } }) => {
    if (url.startsWith("node:")) builtins.set(scriptId, url)
  })
  session.on("Debugger.paused", ({ params: { callFrames } }) => {
    if (++counts.pauses > maxPauses) return session.post("Debugger.disable")
    // Node's own code cannot be blackboxed, and is not reentrant: reading a file in the middle of `Buffer.from` would
    // overwrite that buffer.
    const scripts = callFrames.map(({ location }) => builtins.get(location.scriptId))
    if (scripts[0] !== undefined) return session.post(stepInBuiltin(scripts))
    const [frame] = callFrames
    if (frame !== undefined && frame.functionName !== trapName) {
      counts.statements++
      setBreakpoints(session, frame, known)
    }
    onPause()
    session.post("Debugger.stepInto")
  })
  session.post("Debugger.enable")
  session.post("Debugger.setBlackboxPatterns", { patterns: [dependencies] })
  hook.enable()
  const detach = () => {
    session.disconnect()
    hook.disable()
  }
  return { counts, trap, detach }
}

/** Runs `work`, and calls `onPause` before each statement. Dies unless it could step through the whole of `work`. */
export const stepThrough = Effect.fnUntraced(function*(work: Effect.Effect<unknown>, onPause: () => void) {
  const scheduler = yield* Scheduler
  const { pauses, statements } = yield* Effect.acquireUseRelease(
    Effect.catchDefect(
      Effect.sync(() => attach(onPause)),
      (defect) => Effect.sync(() => assert.fail(`\`killsAtEachStatement\` needs the debugger of Node.js: ${defect}`))
    ),
    ({ counts, trap }) =>
      Effect.provideService(Effect.as(work, counts), Scheduler, {
        executionMode: scheduler.executionMode,
        makeDispatcher: () => scheduler.makeDispatcher(),
        shouldYield: (fiber) => {
          trap()
          return scheduler.shouldYield(fiber)
        }
      }),
    ({ detach }) => Effect.sync(detach)
  )
  if (statements === 0) {
    assert.fail("`killsAtEachStatement` could take no step. It needs a state machine outside `node_modules`")
  }
  if (pauses > maxPauses) {
    assert.fail(
      `\`killsAtEachStatement\` stopped after ${maxPauses} steps, before the call had finished. Put smaller commands ` +
        "first, or turn the option off"
    )
  }
})
