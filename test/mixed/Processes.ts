/** Starts `Member.ts` as a process, and runs its tasks. */
import { assert } from "@effect/vitest"
import { Effect, Schedule } from "effect"
import { spawn } from "node:child_process"
import { once } from "node:events"
import { join } from "node:path"
import { createInterface } from "node:readline"
import { programOf } from "../fixtures/programs.ts"
import type { Settings, Tasks } from "./Member.ts"

/** Names what has stalled, which the timeout of a whole test does not. */
const orStalled = (describe: () => string) =>
  Effect.timeoutOrElse({ duration: "3 minutes", orElse: () => Effect.die(new Error(`stalled: ${describe()}`)) })

export const start = Effect.fnUntraced(function*(settings: Settings) {
  const child = spawn(process.execPath, [programOf("mixed"), JSON.stringify(settings)])
  const closed = once(child, "close")
  const kill = Effect.asVoid(Effect.promise(() => (child.kill("SIGKILL"), closed)))
  yield* Effect.addFinalizer(() => kill)
  let [log, last] = ["", 0]
  child.stderr.on("data", (chunk) => log += chunk)
  child.stdin.on("error", () => {})
  const lines = createInterface({ input: child.stdout })
  lines.on("line", (line) => lines.emit(`result ${JSON.parse(line)[0]}`, JSON.parse(line)[1]))
  const run = <Name extends keyof Tasks>(name: Name): Effect.Effect<Tasks[Name]> =>
    Effect.promise(async () => {
      child.stdin.write(`${JSON.stringify([++last, name])}\n`)
      const exited = closed.then(() => assert.fail(`${settings.id} exited during ${name}:\n${log}`))
      return (await Promise.race([once(lines, `result ${last}`), exited]))[0]
    }).pipe(orStalled(() => `${name} on ${settings.id}:\n${log}`))
  return { settings, run, kill, log: () => log, pathOf: (name: string) => join(settings.directory, name) }
})

export type Member = Effect.Success<ReturnType<typeof start>>

export const until = <A, E, R>(effect: Effect.Effect<A, E, R>, isMet: (value: A) => boolean, log = () => "") =>
  Effect.repeat(effect, { until: isMet, schedule: Schedule.spaced(50) }).pipe(orStalled(() => `${isMet}\n${log()}`))

export const leaderOf = (members: ReadonlyArray<Member>) =>
  until(
    Effect.map(
      Effect.forEach(members, ({ run }) => run("status")),
      (all) => all.findIndex(({ role }) => role === "leader")
    ),
    (at) => at >= 0
  )
