package statement

import (
	"skein/gateway/internal/define"
	"skein/sql/bind"
)

func init() {
	register(handler[*bind.RenameSchema]{kind: "ddl", anyKind: true, exec: byDefine((*define.Executor).RenameSchema)})
}
