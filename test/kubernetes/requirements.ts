/** What the rig needs from the machine. */
import { spawnSync } from "node:child_process"

/** The arguments of `unshare` that isolate the rig. */
export const isolation = ["--net", "--mount", "--pid", "--mount-proc", "--kill-child"]

const sources = [
  {
    programs: ["etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubectl"],
    remedy: "Run `micromamba create -p DIRECTORY -c conda-forge kubernetes-server=1.34 kubernetes-client=1.34 " +
      "etcd`, and add DIRECTORY/bin to PATH."
  },
  {
    programs: ["ip", "mount", "nsenter", "setpriv", "unshare", "git", "npm"],
    remedy: "On Debian, run `apt-get install iproute2 mount util-linux git npm`."
  }
]

const isOnPath = (program: string): boolean => spawnSync("sh", ["-c", `command -v ${program}`]).status === 0

/** Says what is missing, and how to get it. */
export const unmetRequirements = (): ReadonlyArray<string> => {
  if (process.platform !== "linux") return ["The Kubernetes rig needs Linux."]
  const unmet = sources.flatMap(({ programs, remedy }) => {
    const missing = programs.filter((program) => !isOnPath(program))
    return missing.length === 0 ? [] : [`Not on PATH: ${missing.join(", ")}. ${remedy}`]
  })
  if (isOnPath("unshare") && spawnSync("unshare", [...isolation, "true"]).status !== 0) {
    unmet.push("Cannot create namespaces. Run as root, and in a container with `--privileged`.")
  }
  return unmet
}
