// Uploads, lists and removes through the output of oapi-codegen.
package main

import (
	"bytes"
	"context"
	"fmt"
	"mime/multipart"
	"net/http"
	"os"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func authorize(_ context.Context, request *http.Request) error {
	request.Header.Set("Authorization", "Bearer "+os.Getenv("PINFOLD_KEY"))
	return nil
}

func main() {
	ctx, name, version := context.Background(), "a b", 1
	client := must(NewClientWithResponses(os.Getenv("PINFOLD_SERVER"), WithRequestEditorFn(authorize)))
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	must(must(form.CreateFormFile("file", "a.txt")).Write([]byte("generated")))
	must(0, form.Close())
	params := &UploadParams{Name: &name, CidVersion: &version}
	pin := must(client.UploadWithBodyWithResponse(ctx, params, form.FormDataContentType(), &body)).JSON202
	fmt.Println(pin.Cid, *must(client.ListPinsWithResponse(ctx, nil)).JSON200.Pins[0].Name)
	must(client.DeletePinWithResponse(ctx, pin.Id, nil))
}
