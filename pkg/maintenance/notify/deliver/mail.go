package deliver

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/wneessen/go-mail"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/notify"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// sendMail submits the message to the mail server.
func sendMail(ctx context.Context, m *cluster.Method, to string, msg *notify.Message, limit time.Duration) error {
	host, port := m.MailServer()
	number, err := strconv.Atoi(port)
	if err != nil {
		return fmt.Errorf("the port %q of the mail server cannot be used", port)
	}
	config, err := tlsConfig(m.CAFile, host)
	if err != nil {
		return err
	}
	hello, err := greeting(ctx, host, port)
	if err != nil {
		return fmt.Errorf("mail server %s: %w", m.Server, err)
	}
	o := []mail.Option{mail.WithPort(number), mail.WithTimeout(limit), mail.WithTLSConfig(config), mail.WithHELO(hello), mail.WithoutNoop()}
	switch m.TLS {
	case cluster.TLSAlong:
		o = append(o, mail.WithSSL())
	case cluster.TLSNone:
		o = append(o, mail.WithTLSPolicy(mail.NoTLS))
	default:
		o = append(o, mail.WithTLSPolicy(mail.TLSMandatory))
	}
	secret := ""
	if m.User != "" {
		if secret, err = notify.ReadSecret(m.SecretFile); err != nil {
			return err
		}
		// Authentication always uses TLS. Servers offer CRAM-MD5, NTLM and SCRAM even when their password store cannot
		// check them, so those are used only if a server has neither PLAIN nor LOGIN.
		o = append(o, mail.WithOpportunisticSMTPAuth(mail.SMTPAuthPlain, mail.SMTPAuthLogin),
			mail.WithUsername(m.User), mail.WithPassword(secret))
	}
	client, err := mail.NewClient(host, o...)
	if err != nil {
		return fmt.Errorf("connect to the mail server %s: %w", m.Server, err)
	}
	letter := mail.NewMsg()
	if err := errors.Join(letter.From(m.From), letter.To(to)); err != nil {
		return fmt.Errorf("use the sender and recipient addresses: %w", err)
	}
	letter.Subject(msg.Subject())
	letter.SetDateWithValue(msg.At)
	letter.SetMessageIDWithValue(msg.ID + "@" + domainOf(m.From))
	letter.SetUserAgent("Holdfast")
	letter.SetGenHeader("Auto-Submitted", "auto-generated")
	letter.SetGenHeader("X-Holdfast-Event", msg.Event)
	letter.SetGenHeader("X-Holdfast-Cluster", msg.Cluster)
	letter.SetGenHeader("X-Holdfast-Id", msg.ID)
	if msg.Severity == cluster.SeverityError {
		letter.SetImportance(mail.ImportanceHigh)
	}
	letter.SetBodyString(mail.TypeTextPlain, msg.Text())
	if err := client.DialAndSendWithContext(ctx, letter); err != nil {
		return mailError(m.Server, err, secret)
	}
	return nil
}

// mailError distinguishes a refusal of this message from a server that cannot be used.
func mailError(server string, err error, secret string) error {
	text := conceal(err.Error(), secret)
	var sent *mail.SendError
	if errors.As(err, &sent) && !sent.IsTemp() && sent.ErrorCode() >= 500 {
		return fmt.Errorf("the mail server %s has %w it: %s", server, notify.ErrRefused, text)
	}
	return fmt.Errorf("mail server %s: %s", server, text)
}

func domainOf(address string) string {
	_, domain, _ := strings.Cut(address, "@")
	return domain
}
