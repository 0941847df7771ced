/** Tests the installed packages in Vitest's `vmThreads` pool, which isolates test files as Jest does. */
import { it } from "@effect/vitest"
import { Effect } from "effect"
import * as Installation from "../install/Installation.ts"
import { passesCases } from "./sandbox.ts"

it.live("typed nodes and SQL nodes work in Vitest's vmThreads pool", () =>
  Effect.flatMap(
    Installation.application,
    (directory) => passesCases(directory, "vitest", "run", "--globals", "--pool", "vmThreads")
  ))
