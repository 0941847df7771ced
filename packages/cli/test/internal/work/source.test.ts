import { assert, it } from "@effect/vitest"
import { Equal } from "effect"
import { Failure, nothingChanged } from "../../../src/internal/terminal/failure.ts"
import { messageOf } from "../../../src/internal/work/source.ts"

it("a rejection consists of its code and sentence, and is quoted without its prefix", () => {
  const rejection = nothingChanged("no node is reachable")
  assert.isTrue(Equal.equals(rejection, new Failure({ code: 2, sentence: rejection.sentence ?? "" })))
  assert.strictEqual(messageOf(rejection), "no node is reachable")
})
