package host

import (
	"reflect"
	"slices"
	"testing"
	"unsafe"
)

var variable = 1 // its first value is in the program's file

func TestShedProgramKeepsVariables(t *testing.T) {
	variable = 2
	if err := ShedProgram(); err != nil || variable != 2 {
		t.Fatalf("the variable is %d, %v", variable, err)
	}
	areas, _ := programAreas()
	sheds := func(at uintptr) bool {
		return slices.ContainsFunc(areas, func(a area) bool { return a.start <= at && at < a.end })
	}
	if code, data := sheds(reflect.ValueOf(ShedProgram).Pointer()), sheds(uintptr(unsafe.Pointer(&variable))); !code || data {
		t.Errorf("sheds code: %v, variables: %v", code, data)
	}
}
