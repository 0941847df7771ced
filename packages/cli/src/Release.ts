/**
 * `effect-raft release`: puts the files of an earlier release beside those of today, for tests that compare the two.
 *
 * @since 0.1.0
 */
import * as Argument from "effect/cli/Argument"
import * as Command from "effect/cli/Command"
import * as Effect from "effect/Effect"
import { realpathSync } from "node:fs"
import { relative } from "node:path"
import * as CopyRelease from "./internal/release/copyRelease.ts"
import * as Output from "./internal/terminal/output.ts"

/**
 * @category commands
 * @since 0.1.0
 */
export const command = Command.make(
  "release",
  { tag: Argument.String("tag").pipe(Argument.withDescription("The tag of the release that runs now, or a commit")) },
  Effect.fnUntraced(function*({ tag }) {
    const here = realpathSync(process.cwd())
    const { built, folder, hash } = yield* CopyRelease.make(tag, here)
    yield* Output.say(`${relative(here, folder)} has the files of ${tag}, commit ${hash.slice(0, 10)}`)
    if (built.length === 0) return
    yield* Output.complain(`${built.join(", ")}: as built today, because git has only the sources of ${tag}`)
  })
).pipe(
  Command.withShortDescription("Put the files of an earlier release into .releases"),
  Command.withDescription(
    "Puts the files of a tag into .releases, where they find the installed packages. A test compares them with the next "
      + "release: see ReleaseTest of @effect-raft/testing. git ignores the folder."
  ),
  Command.withExamples([{ command: "effect-raft release v12", description: "Put the files of v12 into .releases/v12" }])
)
