/** Starts `Member.ts` as a process, and runs its tasks. */
import { Effect } from "effect"
import { once } from "node:events"
import { join } from "node:path"
import { createInterface } from "node:readline"
import * as Child from "../fixtures/Child.ts"
import { deadline, eventually } from "../fixtures/eventually.ts"
import { programOf } from "../fixtures/programs.ts"
import type { Settings, Tasks } from "./Member.ts"

export const start = Effect.fnUntraced(function*(settings: Settings) {
  const child = yield* Child.start(process.execPath, [programOf("mixed"), JSON.stringify(settings)])
  let last = 0
  const lines = createInterface({ input: child.process.stdout })
  lines.on("line", (line) => lines.emit(`result ${JSON.parse(line)[0]}`, JSON.parse(line)[1]))
  const run = <Name extends keyof Tasks>(name: Name): Effect.Effect<Tasks[Name]> =>
    Effect.promise(async (): Promise<Tasks[Name]> => {
      child.process.stdin.write(`${JSON.stringify([++last, name])}\n`)
      return (await once(lines, `result ${last}`))[0]
    }).pipe(
      child.whileRunning,
      // This names what has stalled, which the timeout of a whole test does not.
      Effect.timeoutOrElse({
        duration: deadline,
        orElse: () => Effect.die(new Error(`stalled: ${name} on ${settings.id}:\n${child.stderr()}`))
      })
    )
  const pathOf = (name: string) => join(settings.directory, name)
  return { settings, run, kill: Effect.asVoid(child.stop("SIGKILL")), log: child.stderr, pathOf }
})

export type Member = Effect.Success<ReturnType<typeof start>>

export const leaderOf = (members: ReadonlyArray<Member>) =>
  eventually(
    "a member leads",
    Effect.map(
      Effect.forEach(members, ({ run }) => run("status")),
      (all) => all.findIndex(({ role }) => role === "leader")
    ),
    { until: (at) => at >= 0, every: 50 }
  )
