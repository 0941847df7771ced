import { assert, it } from "@effect/vitest"
import { Clock, Effect } from "effect"
import { readFile } from "node:fs/promises"
import * as TestNodes from "./TestNodes.ts"
import { settle } from "./VirtualTime.ts"

/** The Node binary is large enough that reading it takes many event loop iterations. */
const readLargeFile = Effect.promise(() => readFile(process.execPath))

it.effect("virtual time is paused while a test waits for file I/O", () =>
  Effect.gen(function*() {
    yield* TestNodes.result(readLargeFile)
    yield* settle(readLargeFile, 10)
    assert.isAtMost(yield* Clock.currentTimeMillis, 40)
  }))
