/** Runs the programs that the rig needs. */
import { execFile, type ExecFileOptions } from "node:child_process"

export interface Outcome {
  readonly isSuccess: boolean
  readonly output: string
}

export const attempt = (
  [program = "", ...args]: ReadonlyArray<string>,
  { input, ...options }: Pick<ExecFileOptions, "cwd" | "env"> & { readonly input?: string | undefined } = {}
): Promise<Outcome> =>
  new Promise((resolve) => {
    const child = execFile(program, args, { ...options, timeout: 600_000 }, (error, stdout, stderr) => {
      resolve({ isSuccess: error === null, output: `${stdout}${stderr}`.trim() })
    })
    // A program that exits without reading its input reports that in its exit code.
    child.stdin?.on("error", () => {}).end(input)
  })

/** Runs a script with `$1`, `$2` and so on, and throws if it fails. */
export const sh = async (script: string, ...args: ReadonlyArray<string>): Promise<void> => {
  const { isSuccess, output } = await attempt(["sh", "-ec", script, "sh", ...args])
  if (!isSuccess) throw new Error(`${script}\n${output}`)
}
