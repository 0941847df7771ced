/** What happens to the template. Where its comments give commands, an event runs those commands. */
import assert from "node:assert/strict"
import { setTimeout as sleep } from "node:timers/promises"
import { commandsIn, currentFile, edited, previousFile, sized, template } from "./manifests.ts"
import { Namespace, until } from "./Namespace.ts"
import type { Trial } from "./Trial.ts"

const checkBeforeDeploy = commandsIn(template).find((command) => command.startsWith("wait ")) ??
  assert.fail("the template has no check before a deploy")

const restoreManifest = currentFile("kubernetes-restore.yaml")

const drain = (machine: string | undefined, seconds = 300) => `drain ${machine} --timeout=${seconds}s`

const deploy = async (namespace: Namespace, manifest: string) => {
  await namespace.kubectl(checkBeforeDeploy)
  await namespace.apply(manifest)
}

/** Waits until exactly these many members are voters, and checks that they have their full addresses. */
const expectVoters = async (namespace: Namespace, count: number) => {
  let members = ""
  for (let attempts = 0; attempts < 10; attempts++, await sleep(3000)) {
    members = await namespace.kubectl("exec jobs-0 -- npx effect-raft members")
    const voters = members.split("\n").filter((line) => /:7101 +yes/.test(line))
    if (voters.length === count && voters.every((line) => line.includes(`.jobs.${namespace.name}.svc:`))) return
  }
  assert.fail(`expected ${count} voters with full addresses:\n${members}`)
}

const drains = async (trial: Trial) => {
  const { namespace } = trial
  const machines = await trial.install()
  await trial.step("drain each machine in turn", async () => {
    for (const machine of machines) {
      await namespace.kubectl(drain(machine))
      await namespace.kubectl(`uncordon ${machine}`)
    }
  })
  assert.deepEqual(namespace.nodes.map(({ spec }) => spec.nodeName).sort(), machines)
  const { nodeName = "" } = (await namespace.leader()).spec
  // The Service sends requests to the dead pod until Kubernetes notices that its machine is silent.
  await trial.disruption("switch off the leader's machine", 10, () => {
    namespace.cluster.kubelet.off.add(nodeName)
    return sleep(70_000)
  })
  await trial.step("switch it on again", async () => namespace.cluster.kubelet.off.delete(nodeName))
}

const deployDuringDrain = async (trial: Trial) => {
  const { namespace } = trial
  await trial.install(4)
  await trial.step("deploy just after an eviction", () =>
    Promise.all([
      namespace.kubectl(drain(namespace.pod("jobs-0").spec.nodeName)),
      until("the eviction", () => namespace.pod("jobs-0").metadata.deletionTimestamp !== undefined)
        .then(() => deploy(namespace, edited(template, /memory: 512Mi/, "memory: 600Mi")))
    ]))
}

const lostClaim = async (trial: Trial) => {
  const { namespace } = trial
  await trial.install()
  const { name } = (await namespace.leader()).metadata
  await trial.step("delete the leader and its claim", () => namespace.kubectl(`delete pvc/data-${name} pod/${name}`))
  await expectVoters(namespace, 3)
}

const resize = async (trial: Trial) => {
  const { namespace } = trial
  await trial.install(5)
  await trial.step("grow to five", () => deploy(namespace, sized(5)))
  await expectVoters(namespace, 5)
  await trial.step("shorten the list", () => deploy(namespace, sized(5, 3)))
  await expectVoters(namespace, 3)
  await trial.step("lower replicas", () => deploy(namespace, sized(3)))
}

/** Five voters remain, so the three pods are a bare quorum. */
const scaleAlone = async (trial: Trial) => {
  const { namespace } = trial
  await trial.install(5, sized(5))
  await trial.step("kubectl scale from five to three", () => namespace.kubectl("scale statefulset jobs --replicas=3"))
  await trial.step("the budget refuses a drain", async () => {
    const { output } = await namespace.attempt(drain(namespace.pod("jobs-1").spec.nodeName, 20))
    assert.match(output, /would violate the pod's disruption budget/)
  })
}

/** A backup needs the leader and a follower, so it must follow the addresses that it learns from any one node. */
const otherNamespace = async (trial: Trial) => {
  const { cluster, name } = trial.namespace
  await trial.install()
  const tools = new Namespace(cluster, `${name}-tools`)
  await tools.create(1, trial.secret)
  const withSecret = edited(restoreManifest, /^ {6}command: .*/m, "$&\n      envFrom: [{ secretRef: { name: jobs } }]")
  await tools.kubectl("create -f - -l step=check", withSecret)
  await tools.kubectl("wait pod/jobs-check --for=condition=Ready --timeout=5m")
  await trial.step("back up through each pod's address", async () => {
    for (const pod of ["jobs-0", "jobs-1", "jobs-2"]) {
      const address = `${pod}.jobs.${name}.svc:7101`
      await tools.kubectl(`exec jobs-check -- npx effect-raft backup /backups/${pod}.backup --nodes ${address}`)
    }
  })
}

const restore = async (trial: Trial) => {
  const { load, namespace } = trial
  await trial.install()
  await trial.step("the CronJob takes a backup", async () => {
    await namespace.apply(edited(template, /schedule: ".*"/, `schedule: "* * * * *"`))
    await namespace.kubectl("wait cronjob/jobs-backup --for=jsonpath='{.status.lastSuccessfulTime}' --timeout=5m")
    await namespace.apply(template)
  })
  // The restore must have every write, so the last backup follows them all.
  await load.stop()
  const backUp = async (job: string) => {
    await namespace.kubectl(`create job ${job} --from=cronjob/jobs-backup`)
    await namespace.kubectl(`wait job/${job} --for=condition=Complete --timeout=5m`)
  }
  await backUp("before")
  let newest = ""
  for (const command of commandsIn(restoreManifest)) {
    const output = await namespace.kubectl(command.replace("FILE", newest).replace("NAMESPACE", namespace.name))
    newest = output.match(/^jobs-.*\.backup$/gm)?.at(-1) ?? newest
  }
  await trial.settle()
  load.start()
  await trial.step("the restored cluster gets its voters and a backup", async () => {
    await expectVoters(namespace, 3)
    await backUp("after")
  })
}

const upgrade = async (trial: Trial) => {
  const { namespace } = trial
  await trial.install(3, edited(previousFile("kubernetes.yaml"), /image: jobs:1/g, "image: jobs:previous"))
  await trial.step("roll out this template and image over the last release's", () => deploy(namespace, template))
  await expectVoters(namespace, 3)
}

/** The longest events come first. */
export const events: ReadonlyMap<string, (trial: Trial) => Promise<void>> = new Map([
  ["resize", resize],
  ["drains", drains],
  ["deploy-during-drain", deployDuringDrain],
  ["restore", restore],
  ["upgrade", upgrade],
  ["scale-alone", scaleAlone],
  ["lost-claim", lostClaim],
  ["other-namespace", otherNamespace]
])
