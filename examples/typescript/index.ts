import * as pulumi from "@pulumi/pulumi";
import * as etcd from "@pulumi-etcd/etcd-component";

// Any outputs will do, such as those of your cloud's machines and load balancer.
const machines = new pulumi.StackReference(new pulumi.Config().require("machines"));

const cluster = new etcd.Cluster("etcd", {
    nodes: [1, 2, 3].map((seq) => ({ seq, address: machines.requireOutput(`address${seq}`) })),
    version: "3.7.5",
    ssh: { user: "admin", privateKey: machines.requireOutput("privateKey") },
    certNames: [machines.requireOutput("loadBalancer")],
    clients: { "pg-main": { kind: etcd.ClientKind.Patroni, prefix: "/pg/main/" } },
    backup: { keepDaily: 14 },
    exporterPort: 2381,
}, { protect: true });

const monitor = new etcd.Monitor("monitor", {
    host: machines.requireOutput("monitorAddress"),
    ssh: { user: "admin", privateKey: machines.requireOutput("privateKey") },
    clusters: [cluster],
});

export const endpoints = cluster.endpoints;
export const patroni = cluster.clients.apply((clients) => clients["pg-main"].patroniYml);
export const dashboards = monitor.url;
