/**
 * Keeps a process running after the reader of its output has exited, as `tee` does on the Ctrl-C that stops a node.
 *
 * @since 0.10.0
 */
import * as PackageCopies from "./PackageCopies.ts"

interface Output {
  readonly on: (event: "error", listener: () => void) => unknown
}

declare const process: { readonly stdout?: Output; readonly stderr?: Output } | undefined

/**
 * Ignores failed writes to a pipe or a terminal on standard output and error. This lasts until the process ends,
 * because finalizers still log after the node has stopped.
 *
 * @category lifecycle
 * @since 0.10.0
 */
export const tolerate = (): void => {
  if (typeof process === "undefined") return
  for (const output of [process.stdout, process.stderr]) {
    // Pipes and terminals are sockets. A file is not, and a full disk remains an error.
    if (output === undefined || !("unref" in output)) continue
    PackageCopies.stateOf(output, "closedPipes", () => void output.on("error", () => {}))
  }
}
