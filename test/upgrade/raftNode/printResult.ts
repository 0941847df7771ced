/** The end of a program that writes or resumes archived data. */
import { Effect } from "effect"

/** Prints the result as JSON. If `isKilled`, it then kills the process, so that its nodes do not stop cleanly. */
export const printResult = (result: unknown, isKilled: boolean) =>
  Effect.callback<void>((resume) => {
    process.stdout.write(JSON.stringify(result), () => {
      if (isKilled) process.kill(process.pid, "SIGKILL")
      else resume(Effect.void)
    })
  })
