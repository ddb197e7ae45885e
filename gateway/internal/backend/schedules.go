package backend

import (
	"context"
	"strings"

	"skein/gateway/system"
)

// OtherSchedules asks the other gateways for the state of the views that they refresh.
func (d *Directory) OtherSchedules(ctx context.Context) (list []system.ViewSchedule, _ error) {
	reports, partial, err := d.peers.ask(ctx, question{Schedules: true})
	for _, r := range reports {
		list = append(list, r.Schedules...)
	}
	if partial && len(list) == 0 {
		Warn(ctx, "a gateway or a worker has not answered, so the errors of scheduled refreshes may be missing")
	}
	return list, err
}

// ownSchedules answers OtherSchedules.
func (d *Directory) ownSchedules() []system.ViewSchedule {
	list := d.cfg.Schedules()
	for i := range list {
		f := &list[i].Failure
		f.Text = strings.ToValidUTF8(f.Text[:min(len(f.Text), reportedText/len(list))], "")
	}
	return list
}
