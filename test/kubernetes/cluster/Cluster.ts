/** A Kubernetes cluster of the real control plane and the stand-ins. It ends with this process's PID namespace. */
import { chmodSync, mkdirSync } from "node:fs"
import { join } from "node:path"
import { startControlPlane } from "./controlPlane.ts"
import { serveDns } from "./dns.ts"
import { Kubelet } from "./Kubelet.ts"
import { createBridge } from "./network.ts"
import type { Context } from "./PodWorker.ts"
import { viewOf } from "./View.ts"

export interface Cluster extends Context {
  readonly kubelet: Kubelet
}

export const startCluster = async (work: string, logs: string): Promise<Cluster> => {
  // The pods' users must be able to read what the rig creates for them.
  process.umask(0o022)
  mkdirSync(join(work, "cache"), { recursive: true })
  chmodSync(join(work, "cache"), 0o777)
  await createBridge()
  const api = await startControlPlane(logs)
  const context = { api, view: viewOf(api), work, logs }
  serveDns(context.view)
  return { ...context, kubelet: new Kubelet(context) }
}
