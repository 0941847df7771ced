/** Starts the real etcd, API server, controller manager and scheduler. */
import { spawn } from "node:child_process"
import { generateKeyPairSync, randomUUID } from "node:crypto"
import { mkdirSync, openSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"
import { Api, apiPort } from "./Api.ts"
import { gateway } from "./network.ts"

/** In the memory of the rig's own `/run`, so that etcd does not compete with the pods for the disk. */
const control = "/run/control"

export const kubectlSettings = { KUBECONFIG: `${control}/kubeconfig`, KUBECACHEDIR: `${control}/cache` }

const controllers = "statefulset,endpointslice,disruption,pvc-protection,persistentvolume-binder,garbagecollector," +
  "serviceaccount,nodelifecycle,taint-eviction-controller,podgc,job,cronjob"

const createCredentials = (): Api => {
  const [token, certificate] = [randomUUID(), `${control}/apiserver.crt`]
  const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 })
  mkdirSync(control, { mode: 0o700 })
  writeFileSync(`${control}/accounts.key`, privateKey.export({ type: "pkcs1", format: "pem" }))
  writeFileSync(`${control}/tokens.csv`, `${token},admin,admin,system:masters\n`)
  const cluster = { server: `https://127.0.0.1:${apiPort}`, "certificate-authority": certificate }
  const config = {
    clusters: [{ name: "rig", cluster }],
    users: [{ name: "rig", user: { token } }],
    contexts: [{ name: "rig", context: { cluster: "rig", user: "rig" } }],
    "current-context": "rig"
  }
  writeFileSync(kubectlSettings.KUBECONFIG, JSON.stringify({ apiVersion: "v1", kind: "Config", ...config }))
  return new Api(token, certificate)
}

export const startControlPlane = async (logs: string): Promise<Api> => {
  const start = (program: string, flags: Readonly<Record<string, string | number>>) => {
    const log = join(logs, `${program}.log`)
    const output = openSync(log, "w")
    const args = Object.entries(flags).map(([name, value]) => `--${name}=${value}`)
    spawn(program, args, { env: { PATH: process.env.PATH }, stdio: ["ignore", output, output] }).on("exit", (code) => {
      throw new Error(`${program} exited with ${code}. See ${log}`)
    })
  }
  const api = createCredentials()
  const etcd = "http://127.0.0.1:2379"
  start("etcd", {
    "data-dir": `${control}/etcd`,
    "listen-client-urls": etcd,
    "advertise-client-urls": etcd,
    "listen-peer-urls": "http://127.0.0.1:2380"
  })
  start("kube-apiserver", {
    "etcd-servers": etcd,
    "bind-address": "127.0.0.1",
    "advertise-address": gateway,
    "secure-port": apiPort,
    "cert-dir": control,
    "token-auth-file": `${control}/tokens.csv`,
    "authorization-mode": "RBAC",
    "endpoint-reconciler-type": "none",
    "service-cluster-ip-range": "10.96.0.0/16",
    "service-account-issuer": "rig",
    "service-account-key-file": `${control}/accounts.key`,
    "service-account-signing-key-file": `${control}/accounts.key`,
    // Gives each namespace its own machines, without a change to the template.
    "enable-admission-plugins": "PodNodeSelector"
  })
  for (const end = Date.now() + 180_000; await api.call("GET", "/readyz").catch(() => "") !== "ok"; await sleep(500)) {
    if (Date.now() > end) throw new Error(`the API server is not ready after three minutes. See ${logs}`)
  }
  const shared = { kubeconfig: kubectlSettings.KUBECONFIG, "leader-elect": "false", "secure-port": 0 }
  start("kube-controller-manager", { ...shared, controllers, "flex-volume-plugin-dir": `${control}/flex` })
  start("kube-scheduler", shared)
  return api
}
