// Package netns gives tests hosts that are Linux network namespaces on one
// bridge, and partitions the network between them.
//
// The test program runs itself again in private network and mount namespaces.
// It therefore cannot reach or change the machine's network, and the kernel
// removes everything when it exits. This needs root or unprivileged user
// namespaces, and the ip command.
package netns
