/** Runs `SoleShop.ts`. */
import { Effect } from "effect"
import * as Child from "../../fixtures/Child.ts"

/** Starts the program, and waits for its first two orders. */
export const start = Effect.fnUntraced(function*(cwd: string, ...args: ReadonlyArray<string>) {
  const child = yield* Child.start(process.execPath, args, { cwd })
  const served = Number(yield* child.awaitOutput(/serves (\d+) /))
  const alarms = Number(yield* child.awaitOutput(/with (\d+) alarms/))
  yield* child.awaitOutput("ordered")
  /** Ends the process, and returns the last total that it has acknowledged. */
  const end = (signal: NodeJS.Signals) =>
    Effect.map(
      child.stop(signal),
      () =>
        Array.from(child.stdout().matchAll(/told (\d+)\n/g), ([, told]) => Number(told)).reduce((a, b) =>
          Math.max(a, b)
        )
    )
  return { served, alarms, end }
})
