/** Command-line parsing: the data directory and the log level. */
import { Result } from "effect"
import type { Options } from "./Node.ts"

/** Parses the command-line arguments. Fails with a message that describes the error. */
export const parse = (args: ReadonlyArray<string>): Result.Result<Options, string> => {
  let directory: string | undefined
  let isVerbose = false
  for (let i = 0; i < args.length; i++) {
    const [flag = "", assigned] = /^(--data)=(.*)$/s.exec(args[i] ?? "")?.slice(1) ?? [args[i]]
    if (flag === "--verbose") isVerbose = true
    else if (flag !== "--data") return Result.fail(`unknown flag ${flag}: use --data DIR or --verbose`)
    else if (directory !== undefined) return Result.fail("--data is given twice")
    else directory = assigned ?? args[++i] ?? ""
    if (directory === "") return Result.fail("--data needs a directory")
  }
  return Result.succeed({ directory, isVerbose })
}
