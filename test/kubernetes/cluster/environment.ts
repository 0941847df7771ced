/** The environment variables of a pod's container, in the kubelet's order of precedence. */
import type { Pod, Service } from "./objects.ts"
import type { View } from "./View.ts"

export type Environment = Readonly<Record<string, string>>

/** Replaces each `$(NAME)` that is defined. */
export const expand = (text: string, env: Environment): string =>
  text.replaceAll(/\$\((\w+)\)/g, (reference, name: string) => env[name] ?? reference)

const linksTo = ({ metadata, spec: { clusterIP, ports: [first] = [] } }: Service): Environment => {
  if (clusterIP === "None" || first === undefined) return {}
  const prefix = metadata.name.toUpperCase().replaceAll("-", "_")
  return {
    [`${prefix}_SERVICE_HOST`]: clusterIP,
    [`${prefix}_SERVICE_PORT`]: `${first.port}`,
    [`${prefix}_PORT`]: `tcp://${clusterIP}:${first.port}`
  }
}

export const environmentOf = (pod: Pod, dockerfile: string, view: View): Environment => {
  const { metadata: { name: host, namespace }, spec: { containers: [container] } } = pod
  const env: Record<string, string> = {
    PATH: "/opt/node:/usr/sbin:/usr/bin:/sbin:/bin",
    HOME: "/home/node",
    HOSTNAME: host,
    // All pods share this machine's cores, so they also share compiled code.
    NODE_COMPILE_CACHE: "/cache"
  }
  for (const [, name = "", value = ""] of /^ENV .*/m.exec(dockerfile)?.[0].matchAll(/(\w+)=(\S*)/g) ?? []) {
    env[name] = value
  }
  Object.assign(env, ...view.services.all(namespace).map(linksTo))
  for (const { secretRef } of container.envFrom ?? []) {
    const secret = view.secrets.named(secretRef.name, namespace)
    if (secret === undefined) throw new Error(`the secret ${secretRef.name} does not exist`)
    for (const [name, data] of Object.entries(secret.data)) env[name] = Buffer.from(data, "base64").toString()
  }
  const fields: Readonly<Record<string, string | undefined>> = {
    "metadata.name": host,
    "metadata.namespace": namespace
  }
  for (const { name, value = "", valueFrom } of container.env ?? []) {
    const result = valueFrom === undefined ? expand(value, env) : fields[valueFrom.fieldRef?.fieldPath ?? ""]
    if (result === undefined) throw new Error(`the rig does not support the source of ${name}`)
    env[name] = result
  }
  return env
}
