/** Declares a scenario as a test. */
import { it } from "@effect/vitest"
import * as Seeds from "../fixtures/Seeds.ts"
import { type Scenario, simulate } from "./Cluster.ts"

export const scenario = (name: string, steps: Scenario) => it.each([name])("%s", () => simulate(steps, Seeds.first))
