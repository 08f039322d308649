// The programs of Kubernetes that a process fault can name, with the labels that kubeadm gives their pods.
#pragma once

#include <array>

#include "experiments/format/cluster/system_traits.h"

namespace zq::kubernetes {

// Marks the Nodes that count for the quorum.
inline constexpr const char* kControlPlaneLabel = "node-role.kubernetes.io/control-plane";

inline constexpr std::array<Component, 8> kComponents{{
    {"kubelet", "kubelet"},
    {"containerd"},
    {"crio"},
    {"kube-proxy", "", false, "kube-system", "k8s-app=kube-proxy"},
    {"kube-apiserver", "version", true, "kube-system", "component=kube-apiserver"},
    {"kube-controller-manager", "controller-manager", true, "kube-system", "component=kube-controller-manager"},
    {"kube-scheduler", "scheduler", true, "kube-system", "component=kube-scheduler"},
    {"etcd", "", true, "kube-system", "component=etcd"},
}};

}  // namespace zq::kubernetes
