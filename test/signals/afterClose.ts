/**
 * A preload that acts when standard input ends, which `closedPipes.system.test.ts` does after it has closed the output.
 * `AFTER_CLOSE` selects the action.
 */
import { writeSync } from "node:fs"
import { setTimeout } from "node:timers/promises"

const actions: Record<string, () => unknown> = {
  /** Logs for longer than a process waits for a signal, reports on file descriptor 3, and stops. */
  logs: async () => {
    for (let line = 0; line < 30; line++) for (const log of [console.log, console.error]) await setTimeout(5, log(line))
    writeSync(3, "survived ")
    process.kill(process.pid, "SIGTERM")
  },
  logsOnce: async () => {
    await setTimeout(300, console.log("a line"))
    writeSync(3, "survived ")
    process.kill(process.pid, "SIGTERM")
  },
  writesOnce: () => process.stdout.write("a line\n"),
  /** The event loop never turns again. */
  awaitsWrites: async () => {
    for (;;) await new Promise((resolve) => process.stdout.write("a line\n", resolve))
  },
  stops: () => process.kill(process.pid, "SIGTERM"),
  /** The write fails before the event loop delivers the signal. */
  isBusyAtCtrlC: () => {
    process.kill(process.pid, "SIGINT")
    for (const end = performance.now() + 200; performance.now() < end;) process.stdout.write("a line\n")
  }
}

process.stdin.resume().on("end", () => {
  // Like a server's port, this keeps a program without a node running.
  setInterval(() => {}, 1000)
  void actions[process.env["AFTER_CLOSE"] ?? ""]?.()
})
