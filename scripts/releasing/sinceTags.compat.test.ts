/** Tests the `@since` tags against the archived releases. */
import { assert, it } from "@effect/vitest"
import { correctedSources } from "./sinceTags.ts"

it("each @since tag names the first release with that export", () => {
  assert.deepStrictEqual([...correctedSources().keys()], [], "run pnpm fix to correct the tags of these files")
})
