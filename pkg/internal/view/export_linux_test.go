package view

var NamespaceOf = namespaceOf

func UseOldKernel() { oldKernel = true }
