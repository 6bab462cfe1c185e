---
# deploy/package/ansible.sh reads the plain values of this file, and gives the archive the version of the packages.
namespace: holdfast
name: ha
version: 1.0.0
readme: README.md
description: Builds, changes and patches Holdfast clusters on Linux and AIX
authors: [Holdfast developers]
license: [Apache-2.0]
repository: https://github.com/holdfast-ha/holdfast
tags: [infrastructure, linux]
