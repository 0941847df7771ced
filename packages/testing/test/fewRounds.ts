import type * as ReleaseTest from "@effect-raft/testing/ReleaseTest"
import { isComplete } from "../../../test/fixtures/completeRun.ts"

/** Most checks run all of their rounds. The complete run has the default number, and the sample has one. */
export const fewRounds = (): ReleaseTest.Options => isComplete ? {} : { rounds: 1 }
