/** Stands in for the container runtime: one run of a pod's only container, in namespaces of its own. */
import { type ChildProcess, spawn } from "node:child_process"
import { once } from "node:events"
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { createInterface } from "node:readline"
import { setTimeout as sleep } from "node:timers/promises"
import { type Environment, environmentOf, expand } from "./environment.ts"
import { gateway, type Link } from "./network.ts"
import type { Pod } from "./objects.ts"
import { attempt, type Outcome } from "./shell.ts"
import type { View } from "./View.ts"
import type { Mount } from "./volumes.ts"

export interface Options {
  readonly pod: Pod
  readonly link: Link
  readonly mounts: ReadonlyArray<Mount>
  readonly view: View
  readonly work: string
  readonly log: (line: string) => void
}

const writeEtc = (directory: string, { metadata: { name, namespace }, spec: { subdomain } }: Pod, ip: string) => {
  const domain = `${namespace}.svc.cluster.local`
  const files = {
    hosts: `127.0.0.1 localhost\n${ip} ${subdomain === undefined ? "" : `${name}.${subdomain}.${domain} `}${name}\n`,
    "resolv.conf": `search ${domain} svc.cluster.local cluster.local\nnameserver ${gateway}\noptions ndots:5\n`,
    "nsswitch.conf": "hosts: files dns\n",
    passwd: "root:x:0:0::/root:/bin/sh\nnode:x:1000:1000::/home/node:/bin/sh\n"
  }
  mkdirSync(directory, { recursive: true })
  for (const [file, text] of Object.entries(files)) writeFileSync(join(directory, file), text)
}

export class Container {
  readonly startedAt = new Date().toISOString()
  /** Undefined while the container runs. */
  exitCode: number | undefined
  readonly #child: ChildProcess
  readonly #exited: Promise<unknown>
  readonly #env: Environment
  readonly #user: string

  constructor({ link, log, mounts, pod, view, work }: Options) {
    const { metadata, spec: { containers: [spec], securityContext } } = pod
    const [image, directory] = [join(work, "images", spec.image), join(work, "pods", metadata.uid)]
    const dockerfile = readFileSync(join(image, "Dockerfile"), "utf8")
    const command: ReadonlyArray<string> = spec.command ?? JSON.parse(/^CMD (.*)/m.exec(dockerfile)?.[1] ?? "")
    this.#env = environmentOf(pod, dockerfile, view)
    this.#user = `${securityContext.runAsUser ?? 1000}`
    writeEtc(join(directory, "etc"), pod, link.ip)
    const namespaces = [`--net=/run/netns/${link.name}`, "unshare", "--mount", "--uts", "--pid", "--kill-child"]
    const script = [join(import.meta.dirname, "container.sh"), directory, image, process.execPath, metadata.name]
    const volumes = [join(work, "cache"), "/cache", ...mounts.flatMap(({ path, volume }) => [volume, path])]
    const words = command.map((word) => expand(word, this.#env))
    const child = spawn("nsenter", [...namespaces, ...script, this.#user, ...volumes, "--", ...words], {
      env: this.#env,
      stdio: ["ignore", "pipe", "pipe"]
    })
    for (const input of [child.stdout, child.stderr]) createInterface({ input }).on("line", log)
    this.#child = child
    this.#exited = once(child, "exit").then(() => {
      this.exitCode = child.exitCode ?? 137
      log(`[kubelet] exit ${this.exitCode}`)
    })
  }

  /** The ID of the container's first process. */
  get #pid(): number | undefined {
    if (this.exitCode !== undefined) return undefined
    const { pid } = this.#child
    const first = Number.parseInt(readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8"))
    return Number.isNaN(first) ? undefined : first
  }

  /** Whether the first process has entered its root directory. */
  get isRunning(): boolean {
    return existsSync(`/proc/${this.#pid}/root/opt/node/npx`)
  }

  exec(command: ReadonlyArray<string>): Promise<Outcome> {
    const target = ["-t", `${this.#pid}`, "-m", "-n", "-p", "-u", "-r", "-w", "-S", this.#user, "-G", this.#user]
    return attempt(["nsenter", ...target, ...command], { env: this.#env })
  }

  /** Runs the `preStop` hook, sends SIGTERM, and kills the container at the end of the grace period. */
  async stop(hook: ReadonlyArray<string> | undefined, graceSeconds: number): Promise<void> {
    const over = Promise.race([this.#exited, sleep(graceSeconds * 1000)])
    if (hook !== undefined) await Promise.race([this.exec(hook), over])
    const pid = this.#pid
    if (pid !== undefined) process.kill(pid, "SIGTERM")
    await over
    await this.kill()
  }

  async kill(): Promise<void> {
    // Once the first process has changed its user, it no longer ends with its parent.
    const pid = this.#pid
    if (pid === undefined) this.#child.kill("SIGKILL")
    else process.kill(pid, "SIGKILL")
    await this.#exited
  }
}
