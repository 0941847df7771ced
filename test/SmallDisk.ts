/**
 * Size-limited directories: tmpfs mounts in a namespace that only the test's processes enter.
 *
 * Works on Linux without privileges if user namespaces are enabled.
 */
import { Effect } from "effect"
import { execFile, spawn } from "node:child_process"
import { promisify } from "node:util"

export interface SmallDisk {
  /** A shell command that makes the launched process enter the mount namespace. */
  readonly shell: string
  /** Resizes the disk to leave the given free space. */
  readonly setFreeSpace: (directory: string, kibibytes: number) => Effect.Effect<void>
}

/** Mounts each directory, prints `mounted`, and runs until its parent exits. */
const mountScript = `for directory; do
  mkdir -p "$directory" && mount -t tmpfs -o size=256m tmpfs "$directory" || exit 1
done
echo mounted
exec cat`

const resizeScript = `used=$(df -k --output=used "$1" | tail -n 1)
mount -o remount,size=$((used + $2))k "$1"`

/** Mounts the disks for the lifetime of the scope. Returns the error message if they cannot be mounted. */
export const mount = (directories: ReadonlyArray<string>) =>
  Effect.map(
    Effect.acquireRelease(
      Effect.callback<{ readonly stop: () => void; readonly result: SmallDisk | string }>((resume) => {
        const holder = spawn("unshare", ["--map-root-user", "--mount", "sh", "-c", mountScript, "sh", ...directories])
        const enter = ["--preserve-credentials", "--user", "--mount", "--target", `${holder.pid ?? 0}`]
        const stop = () => void holder.kill("SIGKILL")
        let stderr = ""
        holder.stderr.setEncoding("utf8").on("data", (text: string) => void (stderr += text))
        holder.once("error", (cause) => resume(Effect.succeed({ stop, result: cause.message })))
        holder.once("exit", () => resume(Effect.succeed({ stop, result: stderr.trim() })))
        holder.stdout.once("data", () => {
          const setFreeSpace = (directory: string, kibibytes: number) =>
            Effect.promise(() =>
              promisify(execFile)("nsenter", [...enter, "sh", "-c", resizeScript, "sh", directory, `${kibibytes}`])
            )
          const shell = `set -- nsenter ${enter.join(" ")} "$@"`
          resume(Effect.succeed({ stop, result: { shell, setFreeSpace } }))
        })
      }),
      ({ stop }) => Effect.sync(stop)
    ),
    ({ result }) => result
  )
