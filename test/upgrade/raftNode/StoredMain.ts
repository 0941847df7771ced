/**
 * Runs one task of `StoredApp.ts` in the working directory, and prints its result:
 * `StoredMain.ts TASK [PRICE [serve]]`.
 */
import { Effect, Logger, type Scope } from "effect"
import { moveClockToPast } from "./pastClock.ts"
import * as App from "./StoredApp.ts"

const [task = "", price = "100"] = process.argv.slice(2)
const onSoleNode = Effect.provide(App.soleNode("data", Number(price)))

if (task.startsWith("write")) moveClockToPast()

const tasks = {
  write: onSoleNode(Effect.scoped(App.write)),
  writeAndDie: onSoleNode(Effect.andThen(App.write, Effect.sync(() => process.kill(process.pid, "SIGKILL")))),
  resume: onSoleNode(Effect.scoped(App.resume)),
  charge: onSoleNode(App.charge),
  visitPods: App.visitPods
}

export type Task = keyof typeof tasks

const byName: Readonly<Record<string, Effect.Effect<unknown, unknown, Scope.Scope>>> = tasks
const program = Effect.scoped(byName[task] ?? Effect.die(`${task} is not a task`))
console.log(JSON.stringify(await Effect.runPromise(Effect.provideService(program, Logger.LogToStderr, true))))
