/** Finds the code that a release must delete, because it served only the release before the previous one. */
import { globSync, readFileSync } from "node:fs"
import { join } from "node:path"

/** The source files with a fallback that is marked for deletion in the release after `previous`. */
export const dueIn = (root: string, previous: string): ReadonlyArray<string> =>
  globSync("packages/*/src/**/*.ts", { cwd: root }).sort().filter((file) =>
    // The sentence may wrap to the next line of its comment.
    readFileSync(join(root, file), "utf8").replaceAll(/[\s*/]+/g, " ").includes(`in the release after ${previous}`)
  )
